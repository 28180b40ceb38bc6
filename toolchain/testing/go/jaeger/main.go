// Jaeger's OTLP/HTTP receiver, memory store and query API (v3), without the storage drivers that make all-in-one slow to build.
//
// Usage: jaeger OTLP_ADDRESS QUERY_ADDRESS
package main

import (
	"context"
	"log"
	"net/http"
	"os"

	"github.com/gorilla/mux"
	"go.opentelemetry.io/collector/component"
	"go.opentelemetry.io/collector/config/confighttp"
	"go.opentelemetry.io/collector/config/configoptional"
	"go.opentelemetry.io/collector/consumer"
	"go.opentelemetry.io/collector/receiver"
	"go.opentelemetry.io/collector/receiver/otlpreceiver"
	noopmetric "go.opentelemetry.io/otel/metric/noop"
	nooptrace "go.opentelemetry.io/otel/trace/noop"
	"go.uber.org/zap"

	"github.com/jaegertracing/jaeger/cmd/query/app/apiv3"
	"github.com/jaegertracing/jaeger/cmd/query/app/querysvc/v2/querysvc"
	"github.com/jaegertracing/jaeger/internal/storage/v1/memory"
	"github.com/jaegertracing/jaeger/internal/storage/v2/v1adapter"
)

type host struct{}

func (host) GetExtensions() map[component.ID]component.Component { return nil }

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func main() {
	if len(os.Args) != 3 {
		log.Fatal("usage: jaeger OTLP_ADDRESS QUERY_ADDRESS")
	}
	store := memory.WithConfiguration(memory.Configuration{MaxTraces: 10_000})

	writer, err := consumer.NewTraces(v1adapter.NewTraceWriter(store).WriteTraces)
	check(err)
	factory := otlpreceiver.NewFactory()
	otlp, err := factory.CreateTraces(
		context.Background(),
		receiver.Settings{
			ID: component.NewID(factory.Type()),
			TelemetrySettings: component.TelemetrySettings{
				Logger:         zap.NewNop(),
				TracerProvider: nooptrace.NewTracerProvider(),
				MeterProvider:  noopmetric.NewMeterProvider(),
			},
		},
		&otlpreceiver.Config{Protocols: otlpreceiver.Protocols{HTTP: configoptional.Some(otlpreceiver.HTTPConfig{
			ServerConfig:  confighttp.ServerConfig{Endpoint: os.Args[1]},
			TracesURLPath: "/v1/traces",
		})}},
		writer,
	)
	check(err)
	check(otlp.Start(context.Background(), host{}))

	service := querysvc.NewQueryService(
		v1adapter.NewTraceReader(store),
		v1adapter.NewDependencyReader(store),
		querysvc.QueryServiceOptions{},
	)
	router := mux.NewRouter()
	gateway := apiv3.HTTPGateway{QueryService: service, Logger: zap.NewNop(), Tracer: nooptrace.NewTracerProvider()}
	gateway.RegisterRoutes(router)
	log.Fatal(http.ListenAndServe(os.Args[2], router))
}
