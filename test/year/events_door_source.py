"""The door changes the address that it connects from, while clients send requests."""
from events import event
from shell import run


@event
def door_source(_world, rng):
    run(f"operator datacenter set door-source {rng.choice(['private', 'uplink'])}")
