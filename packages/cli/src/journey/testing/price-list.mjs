// A shop that starts with any $CURRENCY, and crashes at the first price if there is no such currency.
import { createServer } from "node:http";

const { CURRENCY: currency, PORT, HOST } = process.env;

createServer((request, response) => {
  response.end(request.url === "/price" ? (5).toLocaleString("en", { style: "currency", currency }) : "");
}).listen(Number(PORT), HOST);
