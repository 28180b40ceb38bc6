name: all-components
runtime: python
