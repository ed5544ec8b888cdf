"""Services live through a fault while their account has the grant overcommit."""
from events import NotNow, drain, event, partition, power_cut, reboot
from shell import ask_triton, run


@event
def overcommitted(world, rng):
    """Tasks that start meanwhile keep the grant, so later events meet both kinds."""
    if ask_triton("operator status")["records"] < 12:
        raise NotNow
    run("operator account allow ann overcommit")
    try:
        rng.choice([drain, reboot, power_cut, partition])(world, rng)
    finally:
        run("operator account deny ann overcommit")
