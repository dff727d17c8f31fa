from django.core.management.base import BaseCommand
from shop.jobs import client, mail, send


class Command(BaseCommand):
    help = "Runs jobs until SIGTERM or SIGINT."

    def handle(self, **options):
        with client:
            mail.work(send, concurrency=4).run(timeout=20)
