name: go-program
runtime: go
