// Testcontainers for Go.
package main

import (
	"context"
	"os"
	"os/exec"

	"github.com/testcontainers/testcontainers-go/modules/kafka"
)

func must(err error) {
	if err != nil {
		panic(err)
	}
}

func main() {
	ctx := context.Background()
	container, err := kafka.Run(ctx, "millrace:latest", kafka.WithClusterID("test-cluster"))
	must(err)
	defer container.Terminate(ctx)
	servers, err := container.Brokers(ctx)
	must(err)
	trip := exec.Command("./round-trip", "go", servers[0])
	trip.Stdout, trip.Stderr = os.Stdout, os.Stderr
	must(trip.Run())
}
