// franz-go, Sarama and segmentio/kafka-go against one broker.
// Usage: clients franz-go|sarama|segmentio BOOTSTRAP_SERVERS [SETTINGS_FILE...]
// or: clients franz-go --hold SETTINGS_FILE WRITTEN_TOPIC READ_TOPIC
package main

import (
	"fmt"
	"os"
	"time"
)

// patience is how long to wait for what has to come, however slow the machine.
const patience = 120 * time.Second

func main() {
	if len(os.Args) < 3 {
		fmt.Fprintln(os.Stderr, "usage: clients CLIENT BOOTSTRAP_SERVERS [SETTINGS_FILE...]")
		os.Exit(2)
	}
	if len(os.Args) == 6 && os.Args[2] == "--hold" {
		fmt.Fprintln(os.Stderr, holdFranz(os.Args[3], os.Args[4], os.Args[5]))
		os.Exit(1)
	}
	steps := &steps{topic: fmt.Sprintf("%s-%x", os.Args[1], time.Now().UnixNano())}
	switch os.Args[1] {
	case "franz-go":
		runFranz(steps, os.Args[2])
		runSecured(steps, os.Args[3:], newSecuredFranz)
	case "sarama":
		runSarama(steps, os.Args[2])
		runSecured(steps, os.Args[3:], newSecuredSarama)
	case "segmentio":
		runSegmentio(steps, os.Args[2])
		runSecured(steps, os.Args[3:], newSecuredSegmentio)
	default:
		fmt.Fprintf(os.Stderr, "no client %q\n", os.Args[1])
		os.Exit(2)
	}
	fmt.Printf("%d passed, %d failed\n", steps.passed, steps.failed)
	if steps.failed > 0 || steps.passed == 0 {
		os.Exit(1)
	}
}

// steps counts the named steps of one client.
type steps struct {
	topic          string
	passed, failed int
}

func (s *steps) run(name string, body func() error) {
	start := time.Now()
	if err := body(); err != nil {
		s.failed++
		fmt.Printf("FAIL  %s: %v\n", name, err)
		return
	}
	s.passed++
	fmt.Printf("ok    %s (%d ms)\n", name, time.Since(start).Milliseconds())
}

func expect[T comparable](what string, actual, expected T) error {
	if actual != expected {
		return fmt.Errorf("%s: expected %v, got %v", what, expected, actual)
	}
	return nil
}
