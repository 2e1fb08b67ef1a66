package parse

import (
	"strings"
	"testing"
	"time"
)

func TestDuration(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]time.Duration{
		"0": 0, "+5s": 5 * time.Second, "1.5d": 36 * time.Hour, "720h0m0s": 30 * day, "1w2d": 9 * day, "12m": 12 * time.Minute,
		"1y6mo": 551 * day, " 1 year 2 mons\r": 427 * day, "1ms2us3ns": 1002003, ".1h": 6 * time.Minute,
	} {
		if got, err := Duration(text); err != nil || got != want {
			t.Errorf("Duration(%q) = %s, %v; want %s", text, got, err, want)
		}
	}
	for _, text := range []string{"", "30", "d", "-1d", "12M", "1,5d", "1 000d", "1.2.3d", "1d5", "1e3s", "P30D", "585y", "200y200y"} {
		if got, err := Duration(text); err == nil {
			t.Errorf("Duration(%q) = %s; want an error", text, got)
		}
	}
}

func TestAmbiguous(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]bool{
		"12m": true, "12 m": true, "1y6m": true, "12min": false, "12m0s": false, "1h30m": false, "43200m": false, "0m": false, "1d": false,
		"1d30m": false, "1w30m": false, "6m15d": true,
	} {
		if _, _, got := Ambiguous(text); got != want {
			t.Errorf("Ambiguous(%q) = %t", text, got)
		}
	}
}

func TestTime(t *testing.T) {
	t.Parallel()
	want := time.Date(2026, 12, 20, 12, 0, 0, 0, time.UTC)
	for _, text := range []string{
		"2026-12-20T12:00:00Z", " 2026-12-20 12:00:00.000+00 ", "2026-12-20 17:30:00+05:30", "2026-12-20 04:00-08",
		"2026-12-20 13:00:00 +0100 CET", "2026-12-20 12:00:00 UTC", "2026-12-20t12:00:00,0z",
	} {
		if got, err := Time(text); err != nil || !got.Equal(want) {
			t.Errorf("Time(%q) = %s, %v", text, got, err)
		}
	}
	for _, text := range []string{"", "2026-12-20", "2026-12-20 12:00:00", "2026-12-20 12:00:00 IST", "2026-02-30T12:00:00Z", "01/02/2026"} {
		if got, err := Time(text); err == nil {
			t.Errorf("Time(%q) = %s; want an error", text, got)
		}
	}
}

func TestMalformedDSN(t *testing.T) {
	t.Parallel()
	for _, text := range []string{
		" ", "POSTGRES://app:s3cret@db/shop?a=b", "postgres:/app:s3cret@db?a=b", "postgresql+asyncpg://app:s3cret@db?a=b",
		"app:s3cret@db/shop?a=b", "\ufeffhost=db password=s3cret", "postgres://app:p@s3cret@db/shop", "postgres://app:12/s3cret@db/shop",
		"postgres://app:s3cret/shop", "postgres://db/shop&password=s3cret", "postgres://db?password=s3cret@x",
		"postgres://app:s3cret@db/shop\r", "host=db;password=s3cret", "host=db,password=s3cret", "host=app:s3cret@db",
		"server=db password=s3cret", "host=db pwd=s3cret", "PGHOST=db PGPASSWORD=s3cret", "password= host=db",
		"dbname=postgres://app:s3cret@db", "host=db sslrootcert=/none;password=s3cret", `"host=db password=s3cret"`,
		"postgres://app:1234/s3cret@db", "postgres://app:p@ss/s3cret@db", "postgres://app:p@s.s/s3cret@db/shop",
		"postgres://db?application_name=a;password=s3cret", "application_name= password=s3cret", "password=s3cret;host=db",
		"postgres://db?passwrod=s3cret", "db_name=shop", "usr=app", "prot=1", "ssl_mode=require",
	} {
		if _, err := DSN(text); err == nil || strings.Contains(err.Error(), "s3cret") {
			t.Errorf("DSN(%q): %v", text, err)
		}
	}
}

func TestValidDSNWithoutPassword(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"postgres://app:s3%40c?ret@a:1,[::1]:2/shop?pool_max_conns=2":   "postgres://app@a:1,[::1]:2/shop?pool_max_conns=2",
		"postgresql:///shop?host=/cloudsql/a:b:c&password=x&user=me@ad": "postgresql:///shop?host=/cloudsql/a:b:c&user=me@ad",
		`host=db password = 'it\'s a=b' options='-c app.user=1'`:        `host=db options='-c app.user=1'`,
		`password=endpoint=ep;a\ b TimeZone=UTC sslpassword=x app.id=1`: `TimeZone=UTC app.id=1`,
	} {
		if _, err := DSN(text); err != nil {
			t.Errorf("DSN(%q): %v", text, err)
		}
		if got, removed := WithoutPassword(text); got != want || !removed {
			t.Errorf("WithoutPassword(%q) = %q, %t", text, got, removed)
		}
	}
}

func TestUnusualValidDSN(t *testing.T) {
	t.Parallel()
	for _, text := range []string{
		"postgres://127.0.0.1:40123/d@b", "postgres://[::1]:1/d@b", "postgres://db/d@b", "postgres://db:5432/d@b",
		"postgres://app:pw@db:1/d@b?sslmode=disable", "postgres://app:pw@db.example/d@b", "postgres:///d@b",
		"application_name='cron host=web1'", `application_name=cron\ host=web1`, "postgres://db?application_name=cron%20host%3Dweb1",
		"password='a;pwd=b'", `password=x\&user=1`, "postgres://app:a;pwd=b@db", "postgres://db?password=x%26user%3D1",
		"postgres://IAM%3Aapp:pw@db", "postgres://db?user=a:b", "role=app jit=off geqo=off seed=0 my.host=a connect_timeout=1",
	} {
		if _, err := DSN(text); err != nil {
			t.Errorf("DSN(%q): %v", text, err)
		}
	}
}
