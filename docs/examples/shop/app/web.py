"""A shop that prints posters. POST a picture to /orders; GET /orders lists them."""
import configparser
import os
from wsgiref.types import StartResponse, WSGIEnvironment

import waitress

from database import transaction

VERSION = 1

settings = configparser.ConfigParser()
settings.read("/etc/shop.ini")


def front_page(request: WSGIEnvironment) -> str:
    return f"{settings['shop']['name']}, version {VERSION}\n"


def place_order(request: WSGIEnvironment) -> str:
    with transaction() as db:
        db.execute("INSERT INTO orders DEFAULT VALUES RETURNING id")
        (order,) = db.fetchone()
        with open(f"/uploads/{order}", "wb") as picture:
            picture.write(request["wsgi.input"].read())
            picture.flush()
            os.fsync(picture)
    return f"{order}\n"


def list_orders(request: WSGIEnvironment) -> str:
    with transaction() as db:
        db.execute("SELECT id, checksum FROM orders ORDER BY id")
        return "".join(f"{order} {checksum or 'waiting'}\n" for order, checksum in db)


PAGES = {("GET", "/"): front_page, ("POST", "/orders"): place_order, ("GET", "/orders"): list_orders}


def application(request: WSGIEnvironment, respond: StartResponse) -> list[bytes]:
    page = PAGES.get((request["REQUEST_METHOD"], request["PATH_INFO"]))
    text = page(request) if page else "There is no such page.\n"
    respond("200 OK" if page else "404 Not Found", [("Content-Type", "text/plain; charset=utf-8")])
    return [text.encode()]


waitress.serve(application, port=8000, max_request_body_size=10 << 20)
