import { request } from "node:https";

/** As a forge does that is told not to verify the certificate. The body is `{}`. Gives the status. */
export const callWebhook = (url: string, headers: Readonly<Record<string, string>>): Promise<number> =>
  new Promise((resolve, reject) => {
    const options = { method: "POST", headers, agent: false, rejectUnauthorized: false, ALPNProtocols: ["h2", "http/1.1"] };
    request(url, options, (response) => resolve(response.resume().statusCode ?? 0))
      .on("error", reject)
      .end("{}");
  });
