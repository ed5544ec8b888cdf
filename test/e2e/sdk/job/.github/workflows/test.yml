# A job that builds an image and tests it against a database. act runs it in 55-nested-programs.sh.
on: push
jobs:
  test:
    runs-on: linux
    container: tools
    defaults: {run: {shell: sh}}
    services:
      db:
        image: redis
        options: --health-cmd "redis-cli ping" --health-interval 1s
    steps:
      - uses: actions/checkout@v4
      - run: docker build -t app .
      - run: |
          network=$(docker inspect -f '{{.HostConfig.NetworkMode}}' "$(hostname)")
          docker run --rm --network "$network" app
