from django.core.exceptions import ValidationError
from django.db import DataError, IntegrityError, connection, transaction
from django.http import JsonResponse
from django.shortcuts import get_object_or_404
from django.views.decorators.http import require_POST

from .jobs import mail
from .models import Customer


@require_POST
def sign_up(request):
    email = request.POST.get("email", "")
    try:
        with transaction.atomic():
            customer = Customer.objects.create(email=email)
            mail.add_in_transaction(connection, {"customer": customer.pk, "subject": "Welcome"})
            customer.full_clean()  # An error here rolls back the customer and the job.
    except DataError, IntegrityError, ValidationError:
        return JsonResponse({"error": "the address is taken or not valid"}, status=400)
    return JsonResponse({"customer": customer.pk}, status=201)


@require_POST
def remind(request):
    customer = get_object_or_404(Customer, email=request.POST.get("email"))
    return JsonResponse({"job": mail.add({"customer": customer.pk, "subject": "Reminder"})}, status=202)
