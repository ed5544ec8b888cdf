FROM bb:1 AS pages
RUN echo proxy >/name

FROM bb:1
RUN --mount=from=pages,target=/pages cp /pages/name /tmp/
CMD ["httpd", "-f", "-h", "/tmp"]
