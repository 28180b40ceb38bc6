name: rag
description: Question answering with MAIF, OllamaMax, Grape and LangChain on this host
runtime:
  name: nodejs
  options:
    packagemanager: npm
