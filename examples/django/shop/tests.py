from django.db import connection
from django.test import TestCase


def jobs_in_outbox():
    with connection.cursor() as cursor:
        cursor.execute("SELECT queue, data FROM slotcast_outbox ORDER BY position")
        return cursor.fetchall()


class SignUpTest(TestCase):
    def test_a_new_customer_gets_a_welcome(self):
        customer = self.client.post("/customers", {"email": "ann@example.com"}).json()["customer"]
        self.assertEqual(jobs_in_outbox(), [("mail", {"customer": customer, "subject": "Welcome"})])

    def test_an_invalid_address_leaves_no_job(self):
        self.assertEqual(self.client.post("/customers", {"email": "ann"}).status_code, 400)
        self.assertEqual(jobs_in_outbox(), [])
