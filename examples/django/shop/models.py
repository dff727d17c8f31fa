from django.db import models


class Customer(models.Model):
    email = models.EmailField(unique=True)
    mails_sent = models.IntegerField(default=0)
