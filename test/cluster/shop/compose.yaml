name: shop

x-check: &check
  interval: 1s
  timeout: 20s
  retries: 90

services:
  db:
    image: ${HUB}/postgres
    cap_add: [SYS_NICE, IPC_LOCK]
    volumes: [data:/var/lib/postgresql/data]
    healthcheck:
      <<: *check
      test: [CMD, psql, -h, 127.0.0.1, -U, postgres, -c, select 1]

  cache:
    image: ${HUB}/redis
    volumes: [dump:/data]
    healthcheck:
      <<: *check
      test: [CMD, redis-cli, ping]

  app:
    image: ${HUB}/postgres
    dns: ${DNS}
    command: [httpd, -f, -p, "8000", -h, /www]
    stop_signal: SIGKILL
    configs:
      - { source: page, target: /www/cgi-bin/index.cgi, mode: 0o755 }
    depends_on:
      db: { condition: service_healthy }
      cache: { condition: service_healthy }
    healthcheck:
      <<: *check
      test: nc 127.0.0.1 8000 </dev/null

  proxy:
    image: ${HUB}/nginx
    dns: ${DNS}
    ports: ["8080:80"]
    configs:
      - { source: nginx, target: /etc/nginx/nginx.conf }
    depends_on:
      app: { condition: service_healthy }
    healthcheck:
      <<: *check
      test: wget -q -O /dev/null http://127.0.0.1/health

  backup:
    image: ${HUB}/redis
    profiles: [tools]
    user: root
    volumes: ["data:/from/db:ro", "dump:/from/cache:ro"]

volumes:
  data:
  dump:

configs:
  page:
    content: |
      #!/bin/sh
      printf 'Content-Type: text/plain\r\n\r\n'
      psql -h db -U postgres -Atc 'select name from goods'
      printf 'INCR visits\r\nQUIT\r\n' | nc cache 6379 | tr -cd 0-9
  nginx:
    content: |
      worker_processes auto;
      events {}
      http {
        resolver 127.0.0.11;
        server {
          location /health { access_log off; return 200; }
          location / { set $$app app; proxy_pass http://$$app:8000; }
        }
      }
