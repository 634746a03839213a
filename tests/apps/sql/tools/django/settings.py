# SPDX-License-Identifier: Apache-2.0
"""A Django site with a poll application and the admin. LEAT_SQL_PORT names the gateway."""
import os

SECRET_KEY = "only for this test"
ALLOWED_HOSTS = ["testserver"]
ROOT_URLCONF = "polls.views"
STATIC_URL = "static/"
TIME_ZONE = "UTC"
DEFAULT_AUTO_FIELD = "django.db.models.BigAutoField"
PASSWORD_HASHERS = ["django.contrib.auth.hashers.MD5PasswordHasher"]
INSTALLED_APPS = ["polls", *(f"django.contrib.{name}" for name in
                             ("admin", "auth", "contenttypes", "sessions", "messages"))]
MIDDLEWARE = ["django.contrib.sessions.middleware.SessionMiddleware",
              "django.contrib.auth.middleware.AuthenticationMiddleware",
              "django.contrib.messages.middleware.MessageMiddleware"]
TEMPLATES = [{"BACKEND": "django.template.backends.django.DjangoTemplates", "APP_DIRS": True, "OPTIONS": {
    "context_processors": ["django.template.context_processors.request", "django.contrib.auth.context_processors.auth",
                           "django.contrib.messages.context_processors.messages"]}}]
DATABASES = {"default": {"ENGINE": "django.db.backends.mysql", "NAME": "db", "USER": "root", "HOST": "127.0.0.1",
                         "PORT": os.environ["LEAT_SQL_PORT"]}}
