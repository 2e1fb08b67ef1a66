package payment

import (
	"context"
	"fmt"
	"net"
	"strings"
	"time"

	"github.com/emersion/go-smtp"

	"github.com/txidem/txidem-go/txidem/envelope"
)

// Mailer mails receipts by SMTP.
type Mailer struct {
	Server string // host and port
	From   string // the sender's address
}

// receipt is the email template. Its Message-ID is derived from the message id, so the recipient can detect duplicates. Ids
// other than UUIDs may need encoding.
const receipt = "From: %s\r\nTo: %s\r\nDate: %s\r\nMessage-ID: <%s@shop.example>\r\nSubject: Your receipt\r\n\r\n" +
	"We have charged you %d.%02d.\r\n"

// Receipt emails the customer a receipt for the charge in msg.
func (m Mailer) Receipt(ctx context.Context, msg envelope.Envelope) error {
	cmd, err := ParseCommand(msg)
	if err != nil {
		return err
	}
	to := cmd.Account + "@example.com"
	return m.send(ctx, to, fmt.Sprintf(receipt, m.From, to, msg.CreatedAt().Format(time.RFC1123Z), cmd.MessageID,
		cmd.AmountCents/100, cmd.AmountCents%100))
}

// send returns nil once the server has accepted the email. Canceling ctx aborts it.
func (m Mailer) send(ctx context.Context, to, text string) error {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", m.Server)
	if err != nil {
		return err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	client := smtp.NewClient(conn)
	if err := client.SendMail(m.From, []string{to}, strings.NewReader(text)); err != nil {
		return err
	}
	_ = client.Quit() // the server has already accepted the email
	return nil
}
