package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

const franzRecords = 100

// franzClient holds the connection options of twmb/franz-go.
type franzClient []kgo.Opt

func runFranz(steps *steps, bootstrap string) {
	c, topic := franzClient{kgo.SeedBrokers(bootstrap)}, steps.topic
	steps.run("produces, consumes in a group and commits", func() error { return c.works(topic) })
	steps.run("seeks and skips an aborted transaction", func() error { return c.transact(topic) })
	steps.run("administers", func() error { return c.administer(topic) })
}

func newSecuredFranz(settings settings) (securedClient, error) {
	config, err := settings.tls()
	if err != nil {
		return nil, err
	}
	c := franzClient{kgo.SeedBrokers(settings["bootstrap.servers"]), kgo.DialTLSConfig(config)}
	user, password := settings["sasl.username"], settings["sasl.password"]
	switch settings["sasl.mechanism"] {
	case "PLAIN":
		c = append(c, kgo.SASL(plain.Auth{User: user, Pass: password}.AsMechanism()))
	case "SCRAM-SHA-256":
		c = append(c, kgo.SASL(scram.Auth{User: user, Pass: password}.AsSha256Mechanism()))
	case "SCRAM-SHA-512":
		c = append(c, kgo.SASL(scram.Auth{User: user, Pass: password}.AsSha512Mechanism()))
	case "OAUTHBEARER":
		token, err := os.ReadFile(settings["sasl.oauthbearer.config"])
		return append(c, kgo.SASL(oauth.Auth{Token: string(token)}.AsMechanism())), err
	}
	return c, nil
}

// holdFranz produces and consumes until it is killed, and reconnects after any error.
func holdFranz(file, written, read string) error {
	settings, err := readSettings(file)
	if err != nil {
		return err
	}
	secured, err := newSecuredFranz(settings)
	if err != nil {
		return err
	}
	client, err := kgo.NewClient(append(secured.(franzClient), kgo.ConsumeTopics(read))...)
	if err != nil {
		return err
	}
	go func() {
		for range time.Tick(50 * time.Millisecond) {
			record := &kgo.Record{Topic: written, Value: []byte("franz-go")}
			if client.ProduceSync(context.Background(), record).FirstErr() == nil {
				fmt.Println("progress")
			}
		}
	}()
	for {
		for record := range client.PollFetches(context.Background()).RecordsAll() {
			fmt.Println(string(record.Value))
		}
	}
}

// with calls body with a deadline and a new client.
func (c franzClient) with(body func(context.Context, *kgo.Client) error, extra ...kgo.Opt) error {
	client, err := kgo.NewClient(append(extra, c...)...)
	if err != nil {
		return err
	}
	defer client.Close()
	ctx, cancel := timeout()
	defer cancel()
	return body(ctx, client)
}

func (c franzClient) works(topic string) error {
	return c.with(func(ctx context.Context, client *kgo.Client) error {
		admin := kadm.NewClient(client)
		if _, err := admin.CreateTopic(ctx, 1, 1, nil, topic); err != nil {
			return err
		}
		var records []*kgo.Record
		for i := range franzRecords {
			records = append(records, kgo.StringRecord(strconv.Itoa(i)))
		}
		if err := client.ProduceSync(ctx, records...).FirstErr(); err != nil {
			return err
		}
		client.AddConsumeTopics(topic)
		for i := range franzRecords {
			if err := expectNext(ctx, client, strconv.Itoa(i)); err != nil {
				return err
			}
		}
		if err := client.CommitUncommittedOffsets(ctx); err != nil {
			return err
		}
		offsets, err := admin.FetchOffsets(ctx, topic)
		return errors.Join(err, expect("committed offset", offsets[topic][0].At, franzRecords))
	}, kgo.DefaultProduceTopic(topic), kgo.ConsumerGroup(topic), kgo.DisableAutoCommit())
}

func (c franzClient) transact(topic string) error {
	start := map[string]map[int32]kgo.Offset{topic: {0: kgo.NewOffset().At(franzRecords)}}
	return c.with(func(ctx context.Context, client *kgo.Client) error {
		for _, value := range []string{"aborted", "committed"} {
			if err := errors.Join(
				client.BeginTransaction(),
				client.ProduceSync(ctx, kgo.StringRecord(value)).FirstErr(),
				client.EndTransaction(ctx, value == "committed"),
			); err != nil {
				return err
			}
		}
		return expectNext(ctx, client, "committed")
	}, kgo.DefaultProduceTopic(topic), kgo.TransactionalID(topic),
		kgo.ConsumePartitions(start), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
}

func (c franzClient) administer(topic string) error {
	return c.with(func(ctx context.Context, client *kgo.Client) error {
		admin := kadm.NewClient(client)
		lags, err := admin.Lag(ctx, topic)
		if err := errors.Join(err, lags.Error()); err != nil {
			return err
		}
		_, err = admin.DeleteTopic(ctx, topic)
		// Each of the two transactions added a record and a marker.
		return errors.Join(err, expect("lag", lags[topic].Lag.Total(), 4))
	})
}

func (c franzClient) refused() error {
	return c.with(func(ctx context.Context, client *kgo.Client) error {
		if err := client.Ping(ctx); !errors.Is(err, kerr.SaslAuthenticationFailed) {
			return fmt.Errorf("expected an authentication failure, got %v", err)
		}
		return nil
	})
}

func expectNext(ctx context.Context, client *kgo.Client, value string) error {
	for {
		fetches := client.PollRecords(ctx, 1)
		if err := fetches.Err(); err != nil {
			return err
		}
		if records := fetches.Records(); len(records) > 0 {
			return expect("value", string(records[0].Value), value)
		}
	}
}
