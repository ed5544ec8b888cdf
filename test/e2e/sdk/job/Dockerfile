FROM redis
COPY answer /answer
RUN echo $(($(cat /answer))) >/expected
CMD redis-cli -h db incrby answer "$(cat /expected)" && echo "db says $(redis-cli -h db get answer)"
