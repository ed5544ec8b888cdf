version: "3.8"

services:
  web:
    image: ${HUB}/app
    volumes: [receipts:/www/receipts]
    healthcheck: { test: "wget -qO- http://127.0.0.1:8000/cgi-bin/receipt?0", interval: 1s, retries: 30 }
    deploy:
      replicas: 3
      placement: { max_replicas_per_node: 1 }
      labels:
        triton.http.host: shop.example.test
        triton.http.port: "8000"
        triton.http.certificate: tls

  db:
    image: ${HUB}/postgres
    volumes: [data:/var/lib/postgresql/data]
    healthcheck:
      test: [CMD, psql, -h, 127.0.0.1, -U, postgres, -c, select 1]
      interval: 1s
      timeout: 20s
      retries: 90

volumes:
  receipts: { driver: tritonnfs }
  data: { driver_opts: { snapshot: 1h, failover: snapshot } }
