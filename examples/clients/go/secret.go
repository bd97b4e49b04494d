package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"log"
	"net"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

func newClient(options ...kgo.Opt) (*kgo.Client, error) {
	seeds := kgo.SeedBrokers(strings.Split(secret("bootstrap.servers"), ",")...)
	return kgo.NewClient(append(options, seeds, kgo.Dialer(dial), kgo.SASL(login{}))...)
}

func secret(key string) string {
	value, err := os.ReadFile(filepath.Join(os.Getenv("KAFKA_SECRET_DIR"), key))
	if err != nil {
		log.Fatal(err)
	}
	return string(value)
}

// dial trusts the CAs that the Secret has now.
func dial(ctx context.Context, network, address string) (net.Conn, error) {
	cas := x509.NewCertPool()
	cas.AppendCertsFromPEM([]byte(secret("ca.crt")))
	dialer := tls.Dialer{
		NetDialer: &net.Dialer{Timeout: 10 * time.Second},
		Config:    &tls.Config{RootCAs: cas},
	}
	return dialer.DialContext(ctx, network, address)
}

// login uses the mechanism and the password that the Secret has now.
type login struct{}

func (login) Name() string { return secret("sasl.mechanisms") }

func (l login) Authenticate(ctx context.Context, host string) (sasl.Session, []byte, error) {
	auth := scram.Auth{User: secret("username"), Pass: secret("password")}
	if l.Name() == "SCRAM-SHA-256" {
		return auth.AsSha256Mechanism().Authenticate(ctx, host)
	}
	return auth.AsSha512Mechanism().Authenticate(ctx, host)
}
