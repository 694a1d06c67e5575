import { expect, it } from "vitest";
import { loginPath, loginPathsOf, parseLogin } from "./registry-login.ts";

it("a login is read as editors and shells leave it", () => {
  for (const text of ["bot:a:b c", "bot:a:b c\n", "\uFEFFbot:a:b c\r\n"])
    expect(parseLogin(text)).toEqual({ username: "bot", password: "a:b c" });
  expect(parseLogin('_json_key:{\n"a": 1\n}\n')?.password).toBe('{\n"a": 1\n}');
  for (const text of ["", "token", "bot:", ":token", '{"auths":{}}']) expect(parseLogin(text)).toBeNull();
});

it("each registry has one secret, and a tenant never gets the cluster's", () => {
  expect(loginPath("Index.Docker.io", null)).toBe("registries/docker.io");
  const image = { reference: `images.example:5000/web@sha256:${"a".repeat(64)}` };
  expect(loginPathsOf(image, "shop")).toEqual(["tenants/shop/registries/images.example_5000"]);
  expect(loginPathsOf({ digest: "sha256:a", name: "web.tar" }, "shop")).toEqual([]);
});
