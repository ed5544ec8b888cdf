"""The list of events. Each is a function of one project, in a file events_*.py."""
from collections import namedtuple

Event = namedtuple("Event", "name run weight alone")
EVENTS = {}


def event(weight, alone=False):
    """`alone`: it affects the other projects, so none of their events runs meanwhile."""
    def add(function):
        EVENTS[function.__name__] = Event(function.__name__, function, weight, alone)
        return function
    return add
