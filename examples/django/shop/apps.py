from django.apps import AppConfig


class ShopConfig(AppConfig):
    name = "shop"

    def ready(self):
        from . import jobs  # noqa: F401 (so that gunicorn's --preload loads it before the fork)
