FROM bb:1
WORKDIR /app/modules
RUN echo server >name
WORKDIR /app
