// A go-nsq service for SecurityRolloutTest. It publishes numbered messages, consumes through
// lookups, and prints one line for each. Its settings are those of docs/guide/security.md.
package main

import (
	"crypto/tls"
	"crypto/x509"
	"flag"
	"fmt"
	"log"
	"net/http"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/nsqio/go-nsq"
)

func main() {
	prefix := flag.String("prefix", "", "the start of each message")
	nodes := flag.String("nodes", "", "the TCP addresses to publish to")
	lookups := flag.String("lookups", "", "the lookup addresses")
	tokenFile := flag.String("token-file", "", "the token; empty for none")
	caFile := flag.String("ca-file", "", "the CAs to trust; empty for no TLS")
	flag.Parse()
	stop := make(chan os.Signal, 1)
	signal.Notify(stop, syscall.SIGTERM)

	config := nsq.NewConfig()
	config.LookupdPollInterval = time.Second
	config.MaxInFlight = 100
	config.MaxAttempts = 0
	roots := x509.NewCertPool()
	if *tokenFile != "" {
		config.AuthSecret = strings.TrimSpace(string(must(os.ReadFile(*tokenFile))))
	}
	if *caFile != "" {
		roots.AppendCertsFromPEM(must(os.ReadFile(*caFile)))
		config.TlsV1 = true
		config.TlsConfig = &tls.Config{RootCAs: roots}
	}

	consumer := must(nsq.NewConsumer("payments", "ledger", config))
	consumer.SetLookupdHttpClient(&http.Client{
		Timeout:   10 * time.Second,
		Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}},
	})
	consumer.AddHandler(nsq.HandlerFunc(func(message *nsq.Message) error {
		fmt.Printf("received %s\n", message.Body)
		return nil
	}))
	if err := consumer.ConnectToNSQLookupds(strings.Split(*lookups, ",")); err != nil {
		log.Fatal(err)
	}

	var producers []*nsq.Producer
	for _, node := range strings.Split(*nodes, ",") {
		producers = append(producers, must(nsq.NewProducer(node, config)))
	}
	for n := 0; len(stop) == 0; n++ {
		body := fmt.Sprint(*prefix, n)
		if producers[n%len(producers)].Publish("payments", []byte(body)) == nil {
			fmt.Printf("stored %s\n", body)
		}
		time.Sleep(50 * time.Millisecond)
	}
	consumer.Stop()
	<-consumer.StopChan
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}
