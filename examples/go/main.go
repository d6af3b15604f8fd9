// An order service that uses the unmodified go-nsq client. See docs/guide/go.md.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"os/signal"
	"strconv"
	"strings"
	"syscall"
	"time"
)

func main() {
	cluster := Cluster{
		TCP:  addresses("BROKER_TCP", "127.0.0.1:4150"),
		HTTP: addresses("BROKER_HTTP", "127.0.0.1:4151"),
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx, cluster, os.Args[1:]); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context, cluster Cluster, args []string) error {
	isPlace := len(args) == 4 && args[0] == "place"
	if !isPlace && (len(args) != 1 || args[0] != "bill") {
		return fmt.Errorf("usage: orders place ID CUSTOMER CENTS | orders bill")
	}
	if err := cluster.Declare(); err != nil {
		return err
	}
	if isPlace {
		return place(ctx, cluster, args[1], args[2], args[3])
	}
	return cluster.Consume(ctx, charge)
}

func place(ctx context.Context, cluster Cluster, id, customer, amount string) error {
	cents, err := strconv.Atoi(amount)
	if err != nil {
		return err
	}
	publisher, err := NewPublisher(cluster)
	if err != nil {
		return err
	}
	defer publisher.Stop()
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	if err := publisher.Publish(ctx, Order{id, customer, cents}, "shop"); err != nil {
		return err
	}
	fmt.Println("placed", id)
	return nil
}

// charge stands in for a payment provider.
func charge(order Order, tenant string) error {
	if order.Cents <= 0 {
		return fmt.Errorf("%w: the amount must be positive", ErrRejected)
	}
	fmt.Printf("charged %s %d cents for %s in %s\n", order.Customer, order.Cents, order.ID, tenant)
	return nil
}

func addresses(variable, fallback string) []string {
	if list := os.Getenv(variable); list != "" {
		return strings.Split(list, ",")
	}
	return []string{fallback}
}
