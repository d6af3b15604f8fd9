// Publishes or consumes with Youzan's unmodified ordered client, for KeyOrderFailoverTest.
package main

import (
	"time"

	"example.com/keyorder/accounts"
	"github.com/spaolacci/murmur3"
	"github.com/youzan/go-nsq"
)

func main() {
	config := nsq.NewConfig()
	config.EnableOrdered = true
	config.Hasher = murmur3.New32()
	config.MaxInFlight = accounts.InFlight
	config.MaxAttempts = 0
	config.LookupdPollInterval = time.Second
	config.PubTimeout = time.Minute // a publish that timed out could be stored after later ones
	if accounts.IsPublisher() {
		publish(config)
	} else {
		consume(config)
	}
}

func publish(config *nsq.Config) {
	producer, err := nsq.NewTopicProducerMgr([]string{accounts.Topic}, config)
	accounts.Check(err)
	producer.AddLookupdNodes(accounts.Lookups())
	accounts.Publish(func(key string, body []byte, _ int) error {
		_, _, _, err := producer.PublishOrdered(accounts.Topic, []byte(key), body)
		return err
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
