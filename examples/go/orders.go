package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/nsqio/go-nsq"
)

// Cluster lists the addresses of one or more Herald nodes.
type Cluster struct {
	TCP  []string
	HTTP []string
}

// Order is the body of a message.
type Order struct {
	ID       string `json:"id"`
	Customer string `json:"customer"`
	Cents    int    `json:"cents"`
}

// ErrRejected marks a failure that a retry cannot fix.
var ErrRejected = errors.New("rejected")

// Declare creates the topic and its channel. It is idempotent, so every process calls it at startup.
func (c Cluster) Declare() error {
	return c.post("/topic/apply?topic=orders-go&cluster=true",
		`{"channels": {"billing": {"envelope": "cloudevents", "max-attempts": 8}}}`)
}

// Publisher publishes through one node, and switches to the next if that fails.
// It is not safe for concurrent use.
type Publisher struct {
	producers []*nsq.Producer
	current   int
}

// NewPublisher returns a Publisher. It connects on first use.
func NewPublisher(c Cluster) (*Publisher, error) {
	p := &Publisher{}
	for _, address := range c.TCP {
		producer, err := nsq.NewProducer(address, nsq.NewConfig())
		if err != nil {
			return nil, err
		}
		producer.SetLoggerLevel(nsq.LogLevelError)
		p.producers = append(p.producers, producer)
	}
	return p, nil
}

// Publish retries until the order is stored or ctx ends. The order is stored at most once.
func (p *Publisher) Publish(ctx context.Context, order Order, tenant string) error {
	body, err := json.Marshal(order)
	if err != nil {
		return err
	}
	topic := fmt.Sprintf("orders-go once=%s key=%s header.tenant=%s",
		url.QueryEscape(order.ID), url.QueryEscape(order.Customer), url.QueryEscape(tenant))
	for {
		err := p.producers[p.current].Publish(topic, body)
		if err == nil || isInvalid(err) {
			return err
		}
		p.current = (p.current + 1) % len(p.producers)
		select {
		case <-ctx.Done():
			return fmt.Errorf("order %s may not be stored: %w", order.ID, err)
		case <-time.After(200 * time.Millisecond):
		}
	}
}

// isInvalid reports whether the broker rejected the message itself, so that a retry would fail too.
func isInvalid(err error) bool {
	var rejection nsq.ErrProtocol
	return errors.As(err, &rejection) &&
		(strings.HasPrefix(rejection.Reason, "E_BAD_") || strings.HasPrefix(rejection.Reason, "E_INVALID_JSON_HEADER"))
}

// Stop closes the connections.
func (p *Publisher) Stop() {
	for _, producer := range p.producers {
		producer.Stop()
	}
}

// Consume calls charge for each order until ctx ends, and then waits for the calls in progress.
// Delivery is at least once, so charge must be idempotent.
func (c Cluster) Consume(ctx context.Context, charge func(order Order, tenant string) error) error {
	config := nsq.NewConfig()
	config.MaxAttempts = 0                       // leaves the limit to the channel's max-attempts
	config.LookupdPollInterval = 2 * time.Second // how soon it finds the new leader after a failover
	config.MaxInFlight = 10
	consumer, err := nsq.NewConsumer("orders-go", "billing", config)
	if err != nil {
		return err
	}
	consumer.SetLoggerLevel(nsq.LogLevelError)
	consumer.AddConcurrentHandlers(nsq.HandlerFunc(func(message *nsq.Message) error {
		c.respond(message, process(message, charge))
		return nil
	}), config.MaxInFlight)
	if err := consumer.ConnectToNSQLookupds(c.HTTP); err != nil {
		return err
	}
	<-ctx.Done()
	consumer.Stop()
	<-consumer.StopChan
	return nil
}

func process(message *nsq.Message, charge func(Order, string) error) error {
	var event struct {
		Tenant string `json:"tenant"`
		Order  Order  `json:"data"`
	}
	if err := json.Unmarshal(message.Body, &event); err != nil {
		return fmt.Errorf("%w: not an order", ErrRejected)
	}
	return charge(event.Order, event.Tenant)
}

// respond finishes, dead-letters or requeues a message.
func (c Cluster) respond(message *nsq.Message, failure error) {
	switch {
	case failure == nil:
		message.Finish()
	case errors.Is(failure, ErrRejected) && c.report(message, "dead", failure):
		message.Finish()
	default:
		c.report(message, "reason", failure)
		message.RequeueWithoutBackoff(time.Duration(message.Attempts) * time.Second)
	}
}

// report tells Herald why a message failed. go-nsq cannot send a reason, so this uses HTTP.
func (c Cluster) report(message *nsq.Message, outcome string, failure error) bool {
	query := url.Values{
		"topic":     {"orders-go"},
		"channel":   {"billing"},
		"id":        {string(message.ID[:])},
		"timestamp": {strconv.FormatInt(message.Timestamp, 10)},
		"cluster":   {"true"},
		outcome:     {failure.Error()},
	}
	err := c.post("/channel/requeue?"+query.Encode(), "")
	if err != nil {
		log.Printf("cannot report the failure of message %s: %v", message.ID[:], err)
	}
	return err == nil
}

var client = http.Client{Timeout: 15 * time.Second}

// post sends a request to the first node that can serve it.
func (c Cluster) post(target, body string) (err error) {
	for _, address := range c.HTTP {
		var response *http.Response
		response, err = client.Post("http://"+address+target, "application/json", strings.NewReader(body))
		if err != nil {
			continue
		}
		text, _ := io.ReadAll(response.Body)
		response.Body.Close()
		if response.StatusCode/100 == 2 { // 207 means that some nodes are down
			return nil
		}
		err = fmt.Errorf("%s: %s", response.Status, text)
		if response.StatusCode < 500 {
			break
		}
	}
	return err
}
