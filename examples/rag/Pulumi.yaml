name: rag
description: Semantic search with MAIF, OllamaMax and Grape on this host
runtime:
  name: nodejs
  options:
    packagemanager: npm
