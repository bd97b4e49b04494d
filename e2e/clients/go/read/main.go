// Prints the offsets and values of partition 0 with segmentio/kafka-go.
// Usage: read BOOTSTRAP_SERVERS TOPIC LAST_VALUE
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	"github.com/segmentio/kafka-go"
)

func main() {
	servers, topic, last := strings.Split(os.Args[1], ","), os.Args[2], os.Args[3]
	reader := kafka.NewReader(kafka.ReaderConfig{Brokers: servers, Topic: topic})
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	for {
		message, err := reader.ReadMessage(ctx)
		if err != nil {
			log.Fatal(err)
		}
		fmt.Printf("%d %s\n", message.Offset, message.Value)
		if string(message.Value) == last {
			return
		}
	}
}
