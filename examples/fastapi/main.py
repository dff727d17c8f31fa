import os
from contextlib import asynccontextmanager
from email.message import EmailMessage

import aiosmtplib
from fastapi import FastAPI, HTTPException, Request
from pydantic import BaseModel

import slotcast


class Mail(BaseModel):
    to: str


async def send(job: slotcast.aio.Job[Mail]) -> None:
    message = EmailMessage()
    message["From"], message["To"], message["Subject"] = "shop@example.com", job.data.to, "Welcome"
    await aiosmtplib.send(message, hostname="127.0.0.1", port=int(os.environ.get("SMTP_PORT", "1025")))


@asynccontextmanager
async def lifespan(app: FastAPI):
    async with slotcast.aio.connect(os.environ.get("SLOTCAST_URL", "127.0.0.1:7101"), lazy=True) as client:
        mail = client.queue("mail", validator=Mail.model_validate)
        worker = mail.work(send, concurrency=10)
        yield {"mail": mail}
        await worker.close(timeout=20)


app = FastAPI(lifespan=lifespan)


@app.post("/mails", status_code=202)
async def add_mail(mail: Mail, request: Request):
    try:
        return {"job": await request.state.mail.add(mail)}
    except slotcast.SlotcastError as error:
        raise HTTPException(503, "try again later") from error
