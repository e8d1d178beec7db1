// amqp091-go reports "501 EOF" from Close if the broker closes the socket directly after close-ok.
package main

import (
	"fmt"
	"log"
	"os"

	amqp "github.com/rabbitmq/amqp091-go"
)

const connections = 300

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func main() {
	for i := 0; i < connections; i++ {
		connection, err := amqp.Dial("amqp://guest:guest@" + os.Getenv("BROKER"))
		check(err)
		closed := connection.NotifyClose(make(chan *amqp.Error, 1))
		channel, err := connection.Channel()
		check(err)
		_, err = channel.QueueDeclare("", false, true, true, false, nil)
		check(err)
		check(connection.Close())
		if reason := <-closed; reason != nil {
			log.Fatal(reason)
		}
	}
	fmt.Printf("ok   amqp091-go: %d connections close without an error\n", connections)
}
