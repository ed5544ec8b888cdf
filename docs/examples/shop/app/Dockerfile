FROM debian:trixie-slim
RUN apt-get update && \
    apt-get install -y --no-install-recommends python3 python3-psycopg2 python3-waitress && \
    rm -rf /var/lib/apt/lists/* && \
    mkdir /uploads && chown nobody /uploads
ENV PYTHONUNBUFFERED=1
WORKDIR /app
COPY . .
USER nobody
