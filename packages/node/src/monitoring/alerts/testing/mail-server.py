"""aiosmtpd on loopback. Prints its port, then each mail as Python's own parser reads it. With a certificate and a key it offers STARTTLS and a login."""
import asyncio, email, email.policy, json, logging, ssl, sys, warnings
from aiosmtpd.smtp import SMTP, AuthResult

logging.disable()
warnings.simplefilter("ignore")
tls = None
if len(sys.argv) > 1:
    tls = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
    tls.load_cert_chain(*sys.argv[1:])


class Handler:
    async def handle_RCPT(self, server, session, envelope, address, options):
        if address.startswith("nobody@"):
            return "550 no such user"
        envelope.rcpt_tos.append(address)
        return "250 OK"

    async def handle_DATA(self, server, session, envelope):
        mail = email.message_from_bytes(envelope.content, policy=email.policy.default)
        headers = {name.lower(): str(value) for name, value in mail.items()}
        seen = {"to": envelope.rcpt_tos, "headers": headers, "type": mail.get_content_type(), "text": mail.get_content()}
        print(json.dumps({**seen, "greeting": session.host_name, "login": bool(session.authenticated)}), flush=True)
        return "250 OK"


def check(server, session, envelope, mechanism, data):
    return AuthResult(success=(data.login, data.password) == (b"aether", b"right password"), handled=False)


async def main():
    make = lambda: SMTP(Handler(), hostname="mail.test", tls_context=tls, authenticator=check)
    server = await asyncio.get_running_loop().create_server(make, "127.0.0.1", 0)
    print(server.sockets[0].getsockname()[1], flush=True)
    await server.serve_forever()


asyncio.run(main())
