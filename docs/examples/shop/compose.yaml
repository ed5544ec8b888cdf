x-app: &app
  build: app
  init: true
  environment:
    PGHOST: db
    PGUSER: postgres
    PGPASSWORD: ${DB_PASSWORD:?set it in .env}

services:
  web:
    <<: *app
    command: python3 web.py
    restart: always
    ports: ["80:8000"]
    volumes:
      - ./shop.ini:/etc/shop.ini:ro
      - uploads:/uploads
    depends_on:
      migrate: {condition: service_completed_successfully}

  worker:
    <<: *app
    command: python3 worker.py
    restart: always
    volumes:
      - uploads:/uploads:ro
    depends_on:
      migrate: {condition: service_completed_successfully}

  migrate:
    <<: *app
    command: python3 migrate.py
    depends_on:
      db: {condition: service_healthy}

  db:
    image: postgres:17
    restart: always
    environment:
      POSTGRES_PASSWORD_FILE: /run/secrets/db_password
    secrets: [db_password]
    volumes:
      - db:/var/lib/postgresql/data
    healthcheck:
      test: pg_isready -h 127.0.0.1 -U postgres
      interval: 2s
      start_period: 2m
      start_interval: 1s

volumes:
  db:
  uploads:

secrets:
  db_password: {environment: DB_PASSWORD}
