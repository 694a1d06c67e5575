// A site whose page /broken always fails, and whose other pages answer with $STATUS.
import { createServer } from "node:http";

createServer((request, response) => {
  response.statusCode = request.url === "/broken" ? 500 : Number(process.env.STATUS);
  response.end();
}).listen(Number(process.env.PORT), process.env.HOST);
