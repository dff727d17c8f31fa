from django.urls import path

from . import views

urlpatterns = [path("customers", views.sign_up), path("reminders", views.remind)]
