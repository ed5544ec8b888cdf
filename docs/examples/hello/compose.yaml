services:
  web:
    build: .
    init: true
    restart: always
    ports: ["${HELLO_PORT:-8000}:80"]
