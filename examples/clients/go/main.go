// Orders sends a record to the topic orders every second, and prints the records of that topic.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	client, err := newClient(kgo.ConsumerGroup(os.Getenv("KAFKA_GROUP")), kgo.ConsumeTopics("orders"))
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()
	go produce(ctx, client)
	for {
		fetches := client.PollFetches(ctx)
		if ctx.Err() != nil {
			return
		}
		fetches.EachError(func(_ string, _ int32, err error) { log.Println("cannot consume:", err) })
		fetches.EachRecord(func(record *kgo.Record) { fmt.Println("received", string(record.Value)) })
	}
}

func produce(ctx context.Context, client *kgo.Client) {
	for ctx.Err() == nil {
		record := &kgo.Record{Topic: "orders", Value: []byte("hello from Go")}
		if err := client.ProduceSync(ctx, record).FirstErr(); err != nil {
			log.Println("cannot produce:", err)
		}
		time.Sleep(time.Second)
	}
}
