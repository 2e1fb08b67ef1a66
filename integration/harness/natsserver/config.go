package natsserver

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/nats-io/nats.go"
)

// User may publish and subscribe only to the listed subjects. The server treats an empty list as no restriction.
type User struct {
	Name               string
	Publish, Subscribe []string
}

// Login is the option that connects as the user.
func (u User) Login() nats.Option { return nats.UserInfo(u.Name, u.Name) }

// config returns the text of a configuration file.
func config(folder string, port int, users []User) string {
	entries := []string{"{user: admin, password: admin}"}
	for _, u := range users {
		entries = append(entries, fmt.Sprintf("{user: %q, password: %[1]q, permissions: {publish: [%s], subscribe: [%s]}}",
			u.Name, quoted(u.Publish), quoted(u.Subscribe)))
	}
	return fmt.Sprintf(`
listen: "127.0.0.1:%d"
jetstream: {store_dir: %q}
authorization: {users: [%s]}
no_auth_user: admin
`, port, folder, strings.Join(entries, ", "))
}

func quoted(subjects []string) string {
	items := make([]string, len(subjects))
	for i, subject := range subjects {
		items[i] = strconv.Quote(subject)
	}
	return strings.Join(items, ", ")
}
