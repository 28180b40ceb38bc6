name: python
description: Three Coordinator members on this host, in Python
runtime:
  name: python
  options:
    toolchain: pip
    virtualenv: venv
