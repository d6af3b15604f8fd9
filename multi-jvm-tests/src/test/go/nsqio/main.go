// Publishes or consumes with the unmodified go-nsq, for KeyOrderFailoverTest.
package main

import (
	"time"

	"example.com/keyorder/accounts"
	"github.com/nsqio/go-nsq"
)

func main() {
	config := nsq.NewConfig()
	config.MaxInFlight = accounts.InFlight
	config.MaxAttempts = 0
	config.LookupdPollInterval = time.Second
	if accounts.IsPublisher() {
		publish(config)
	} else {
		consume(config)
	}
}

func publish(config *nsq.Config) {
	var producers []*nsq.Producer
	for _, node := range accounts.Nodes() {
		producer, err := nsq.NewProducer(node, config)
		accounts.Check(err)
		producers = append(producers, producer)
	}
	accounts.Publish(func(key string, body []byte, attempt int) error {
		return producers[attempt%len(producers)].Publish(accounts.Topic+" key="+key, body)
	})
}

func consume(config *nsq.Config) {
	consumer, err := nsq.NewConsumer(accounts.Topic, accounts.Channel, config)
	accounts.Check(err)
	handle := accounts.Handler()
	consumer.AddConcurrentHandlers(
		nsq.HandlerFunc(func(message *nsq.Message) error { return handle(message.Body) }),
		accounts.InFlight)
	accounts.Check(consumer.ConnectToNSQLookupds(accounts.Lookups()))
	<-consumer.StopChan
}
