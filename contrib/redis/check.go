package redisstore

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"

	"github.com/redis/go-redis/v9"
)

// Check reports server settings that lose records and claims. Call it at startup. It detects:
//
//   - a maxmemory-policy other than noeviction; every record has a TTL, so the volatile policies evict them too
//   - a server with neither an append-only file nor snapshots, which loses everything on restart
//   - a replica, which rejects writes
//
// It returns one single-line error per problem, combined with [errors.Join], and checks every master of a cluster. It only
// sends INFO and, if there is no append-only file, CONFIG GET. If the server hides a setting, as managed services do, Check
// logs a warning to slog.Default() instead of returning an error.
//
// Check accepts settings that lose only recent writes: snapshots alone, or an appendfsync other than always. It does not
// check for failover.
func (s *Store) Check(ctx context.Context) error {
	cluster, ok := s.client.(*redis.ClusterClient)
	if !ok {
		return errors.Join(check(ctx, s.client, "")...)
	}
	var mu sync.Mutex
	var found []error
	err := cluster.ForEachMaster(ctx, func(ctx context.Context, master *redis.Client) error {
		problems := check(ctx, master, master.Options().Addr+": ")
		mu.Lock()
		defer mu.Unlock()
		found = append(found, problems...)
		return nil
	})
	if err != nil {
		found = append(found, fmt.Errorf("redisstore: check: find the masters: %w", err))
	}
	return errors.Join(found...)
}

// check returns what is wrong with one server.
func check(ctx context.Context, server redis.Cmdable, name string) (found []error) {
	add := func(format string, args ...any) {
		found = append(found, fmt.Errorf("redisstore: check: %s%w", name, fmt.Errorf(format, args...)))
	}
	text, err := server.Info(ctx).Result()
	if err != nil && !hidden(err) {
		add("read INFO: %w", err)
		return found
	}
	info := fields(text)
	if policy, shown := info["maxmemory_policy"]; !shown {
		warnUnchecked(ctx, name+"maxmemory-policy is noeviction", err)
	} else if policy != "noeviction" {
		add("maxmemory-policy is %q: records are evicted when memory is full, so duplicates run again: "+
			"set it to noeviction", policy)
	}
	if role, shown := info["role"]; shown && role != "master" {
		add("the server is a replica and rejects writes (role %q): connect to the master, directly or through Sentinel", role)
	}
	if err := checkPersistence(ctx, server, name, info["aof_enabled"]); err != nil {
		add("%w", err)
	}
	return found
}

// checkPersistence takes INFO's aof_enabled, which is empty if it is hidden.
func checkPersistence(ctx context.Context, server redis.Cmdable, name, appendOnly string) error {
	if appendOnly == "1" {
		return nil
	}
	config, err := server.ConfigGet(ctx, "save").Result()
	switch save, shown := config["save"]; {
	case err != nil && !hidden(err):
		return fmt.Errorf("read the save setting: %w", err)
	case save != "":
	case !shown || appendOnly == "":
		warnUnchecked(ctx, name+"appendonly or save is set", err)
	default:
		return errors.New("neither appendonly nor save is set: a restart loses every record: set appendonly to yes")
	}
	return nil
}

// hidden reports whether the server has denied or disabled a command.
func hidden(err error) bool {
	var reply redis.Error
	return redis.IsPermissionError(err) ||
		errors.As(err, &reply) && strings.HasPrefix(reply.Error(), "ERR ") && strings.Contains(strings.ToLower(reply.Error()), "command")
}

func warnUnchecked(ctx context.Context, requirement string, err error) {
	slog.WarnContext(ctx, "redisstore: the server hides a setting: verify it yourself",
		slog.String("requirement", requirement), slog.Any("error", err))
}

// fields are the lines of INFO.
func fields(info string) map[string]string {
	all := map[string]string{}
	for line := range strings.Lines(info) {
		if name, value, ok := strings.Cut(strings.TrimSpace(line), ":"); ok {
			all[name] = value
		}
	}
	return all
}
