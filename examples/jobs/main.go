// A job system that uses the unmodified go-nsq client. See docs/guide/jobs.md.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"net/url"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/nsqio/go-nsq"
)

const usage = "usage: jobs work | jobs add JOB | jobs remind KEY DURATION JOB | jobs cancel KEY"

func main() {
	address := os.Getenv("BROKER_TCP")
	if address == "" {
		address = "127.0.0.1:4150"
	}
	if err := run(address, os.Args[1:]); err != nil {
		log.Fatal(err)
	}
}

func run(address string, args []string) error {
	if len(args) == 1 && args[0] == "work" {
		return work(address)
	}
	producer, err := nsq.NewProducer(address, nsq.NewConfig())
	if err != nil {
		return err
	}
	producer.SetLoggerLevel(nsq.LogLevelError)
	defer producer.Stop()
	switch {
	case len(args) == 2 && args[0] == "add":
		return producer.Publish("jobs", []byte(args[1]))
	case len(args) == 4 && args[0] == "remind":
		delay, err := time.ParseDuration(args[2])
		if err != nil {
			return err
		}
		return remind(producer, args[1], time.Now().Add(delay), args[3])
	case len(args) == 2 && args[0] == "cancel":
		return cancel(producer, args[1])
	}
	return errors.New(usage)
}

// remind runs a job at some time, instead of the key's pending reminders.
func remind(producer *nsq.Producer, key string, at time.Time, job string) error {
	topic := fmt.Sprintf("jobs key=%s at=%d replace=true", url.QueryEscape(key), at.UnixMilli())
	return producer.Publish(topic, []byte(job))
}

// cancel removes the key's pending reminders. With a nil body, go-nsq would wait forever.
func cancel(producer *nsq.Producer, key string) error {
	return producer.Publish("jobs cancel=true key="+url.QueryEscape(key), []byte{})
}

// work runs jobs until SIGINT or SIGTERM, and then waits for those in progress.
func work(address string) error {
	config := nsq.NewConfig()
	config.MaxBackoffDuration = 0                // one failure must not slow down other jobs
	config.DefaultRequeueDelay = 0               // leaves the delay to the channel's retry-delay
	config.MaxAttempts = 0                       // leaves the limit to the channel's max-attempts
	config.LookupdPollInterval = 2 * time.Second // how soon it reconnects
	config.MaxInFlight = 10
	consumer, err := nsq.NewConsumer("jobs", "workers", config)
	if err != nil {
		return err
	}
	consumer.SetLoggerLevel(nsq.LogLevelError)
	consumer.AddConcurrentHandlers(nsq.HandlerFunc(handle), config.MaxInFlight)
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := consumer.ConnectToNSQD(address); err != nil {
		return err
	}
	fmt.Println("waiting for jobs")
	<-ctx.Done()
	consumer.Stop()
	<-consumer.StopChan
	return nil
}

// handle stands in for real work. An error requeues the job.
func handle(message *nsq.Message) error {
	job := string(message.Body)
	if strings.Contains(job, "broken") {
		fmt.Printf("failed: %s (attempt %d)\n", job, message.Attempts)
		return errors.New("the job has failed")
	}
	fmt.Println("done:", job)
	return nil
}
