import threading
from contextlib import contextmanager

from django.conf import settings
from django.core.cache import caches
from django.core.mail import send_mail
from django.db import close_old_connections
from django.db.models import F

import slotcast

from .models import Customer


class DatabaseConnections(slotcast.Middleware):
    """Drops a thread's broken or expired connections around each job, as Django does around each request."""

    @contextmanager
    def handling(self, handling):
        close_old_connections()
        try:
            yield
        finally:
            close_old_connections()


class CacheConnections(slotcast.Middleware, threading.local):
    """Lets the jobs of a thread share its caches, which Django would otherwise connect anew for each job."""

    def __init__(self):
        self.own = {}

    @contextmanager
    def handling(self, handling):
        for alias in caches:
            caches[alias] = self.own[alias] = self.own.get(alias) or caches[alias]
        yield


client = slotcast.connect(settings.SLOTCAST_URL, lazy=True, middleware=[DatabaseConnections(), CacheConnections()])
mail = client.queue("mail")


def send(job):
    customer = Customer.objects.get(pk=job.data["customer"])
    send_mail(job.data["subject"], "Thank you for shopping with us.", None, [customer.email])
    Customer.objects.filter(pk=customer.pk).update(mails_sent=F("mails_sent") + 1)
