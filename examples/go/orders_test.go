package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"reflect"
	"sync"
	"syscall"
	"testing"
	"time"
)

// startBroker starts a temporary broker. HERALD is the path of the herald command.
func startBroker(t *testing.T) Cluster {
	herald := os.Getenv("HERALD")
	if herald == "" {
		herald = "../../herald"
	}
	broker := exec.Command(herald, "start", "--test")
	broker.Stderr = os.Stderr
	out, err := broker.StdoutPipe()
	check(t, err)
	check(t, broker.Start())
	t.Cleanup(func() {
		broker.Process.Signal(syscall.SIGTERM)
		broker.Wait()
	})
	var address struct {
		TCP  string `json:"tcp_address"`
		HTTP string `json:"http_address"`
	}
	check(t, json.NewDecoder(out).Decode(&address))
	return Cluster{TCP: []string{address.TCP}, HTTP: []string{address.HTTP}}
}

func TestOrdersAreChargedOnceOrDeadLettered(t *testing.T) {
	cluster := startBroker(t)
	check(t, cluster.Declare())
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()

	publisher, err := NewPublisher(cluster)
	check(t, err)
	defer publisher.Stop()
	for _, id := range []string{"good", "good", "flaky", "bad"} {
		check(t, publisher.Publish(ctx, Order{id, "José", 100}, "shop"))
	}

	var mutex sync.Mutex
	calls := map[string]int{}
	check(t, cluster.Consume(ctx, func(order Order, tenant string) error {
		mutex.Lock()
		defer mutex.Unlock()
		calls[tenant+"/"+order.ID]++
		switch {
		case order.ID == "bad":
			return fmt.Errorf("%w: card expired", ErrRejected)
		case order.ID == "flaky" && calls["shop/flaky"] == 1:
			return errors.New("the bank is down")
		case order.ID == "flaky":
			cancel() // the retry is the last delivery
		}
		return nil
	}))

	if want := map[string]int{"shop/good": 1, "shop/flaky": 2, "shop/bad": 1}; !reflect.DeepEqual(calls, want) {
		t.Errorf("calls = %v, want %v", calls, want)
	}
	response, err := client.Get("http://" + cluster.HTTP[0] + "/channel/peek?topic=orders-go&channel=billing&state=dead")
	check(t, err)
	defer response.Body.Close()
	var dead struct {
		Messages []struct{ Key, Reason string }
	}
	check(t, json.NewDecoder(response.Body).Decode(&dead))
	if got, want := fmt.Sprint(dead.Messages), "[{José rejected: card expired}]"; got != want {
		t.Errorf("dead letters = %s, want %s", got, want)
	}
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
