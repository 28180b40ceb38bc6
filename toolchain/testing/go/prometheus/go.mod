module example.com/prometheus

go 1.26.0

require github.com/prometheus/prometheus v0.313.5

// As in Prometheus's own go.mod.
replace cloud.google.com/go => cloud.google.com/go v0.123.0
