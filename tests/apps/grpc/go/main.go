// SPDX-License-Identifier: Apache-2.0

// A stock grpc-go client. The package leatv1 is generated from leat.proto.
// Usage: client ADDRESS CA NAME:PASSWORD SERVICE
package main

import (
	"context"
	"encoding/base64"
	"fmt"
	"io"
	"log"
	"os"

	"client/leatv1"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	health "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func main() {
	address, ca, login, name := os.Args[1], os.Args[2], os.Args[3], os.Args[4]
	tls := must(credentials.NewClientTLSFromFile(ca, ""))
	channel := must(grpc.NewClient(address, grpc.WithTransportCredentials(tls), grpc.WithNoProxy()))
	services := leatv1.NewServicesClient(channel)
	anonymous := context.Background()
	ctx := metadata.AppendToOutgoingContext(anonymous, "authorization",
		"Basic "+base64.StdEncoding.EncodeToString([]byte(login)))

	fmt.Println(must(health.NewHealthClient(channel).Check(anonymous, &health.HealthCheckRequest{})).Status)
	add := &leatv1.CallRequest{Service: name, Data: []byte("add 5")}
	_, err := services.Call(anonymous, add)
	fmt.Println(status.Code(err))
	fmt.Printf("%s\n", must(services.Call(ctx, add)).Data)
	fmt.Printf("%s\n", must(services.Query(ctx, &leatv1.QueryRequest{Service: name, Data: []byte("total")})).Data)

	session := must(services.Session(ctx))
	must(0, session.Send(&leatv1.SessionRequest{
		Open: &leatv1.Open{Service: name}, Calls: [][]byte{add.Data, add.Data}, Close: true}))
	for response, err := session.Recv(); err != io.EOF; response, err = session.Recv() {
		for _, data := range must(response, err).GetReplies().GetData() {
			fmt.Printf("%s\n", data)
		}
		if closed := response.GetClosed(); closed != nil {
			fmt.Println("closed", closed.Error)
		}
	}
}
