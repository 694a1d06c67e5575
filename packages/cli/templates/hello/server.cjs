// Aether chooses the address and the port, and says them in the environment.
const { GREETING, PORT, AETHER_HOST, AETHER_INSTANCE, AETHER_NODE } = process.env;

require("node:http")
  .createServer((request, response) => {
    if (request.url !== "/healthz") console.log(request.method, request.url);
    response.end(`${GREETING} from ${AETHER_INSTANCE} on ${AETHER_NODE}\n`);
  })
  .listen(PORT, AETHER_HOST, () => console.log(`listening on port ${PORT}`));
