package natstx_test

import (
	"context"
	"log"
	"os"
	"os/signal"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	natstx "github.com/txidem/txidem-go/contrib/nats"
	"github.com/txidem/txidem-go/txidem"
)

type Charge struct {
	ID      string `json:"id"`
	Account string `json:"account"`
	Cents   int    `json:"cents"`
}

func (c Charge) MessageID() string { return c.ID }

func charge(ctx context.Context, tx pgx.Tx, c Charge) error {
	_, err := tx.Exec(ctx, `INSERT INTO charges (account, cents) VALUES ($1, $2)`, c.Account, c.Cents)
	return err
}

func Example() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	pool, err := pgxpool.New(ctx, "postgres://localhost/shop")
	if err != nil {
		log.Fatal(err)
	}
	guard, err := txidem.New(pool, &txidem.Config{Consumer: "ledger", RequireID: true})
	if err != nil {
		log.Fatal(err)
	}
	conn, err := nats.Connect("localhost", nats.MaxReconnects(-1))
	if err != nil {
		log.Fatal(err)
	}
	defer conn.Close()
	js, err := jetstream.New(conn)
	if err != nil {
		log.Fatal(err)
	}
	consumer, err := js.Consumer(ctx, "CHARGES", "ledger")
	if err != nil {
		log.Fatal(err)
	}

	handle := txidem.Wrap(guard, Charge.MessageID, charge)
	err = natstx.Consume(ctx, js, consumer, natstx.JSON(handle), &natstx.Config{
		DeadLetter: "dead.charges", // in a stream of its own
	})
	if err != nil {
		log.Fatal(err)
	}
}

func Example_sendBack() {
	ctx := context.Background()
	conn, err := nats.Connect("localhost")
	if err != nil {
		log.Fatal(err)
	}
	defer conn.Close()
	js, err := jetstream.New(conn)
	if err != nil {
		log.Fatal(err)
	}
	dead, err := js.Stream(ctx, "DEAD")
	if err != nil {
		log.Fatal(err)
	}
	letter, err := dead.GetLastMsgForSubject(ctx, "dead.charges")
	if err != nil {
		log.Fatal(err)
	}
	subject := letter.Header.Get(natstx.HeaderSubject)
	if _, err := js.PublishMsg(ctx, &nats.Msg{Subject: subject, Header: letter.Header, Data: letter.Data}); err != nil {
		log.Fatal(err)
	}
	if err := dead.DeleteMsg(ctx, letter.Sequence); err != nil {
		log.Fatal(err)
	}
}
