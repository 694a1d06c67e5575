/** Tells the passwords among variables, so that files which people commit can be written without them. */

const passwordName = /(?:PASSW(?:OR)?D|PASSPHRASE|SECRET|TOKEN|APIKEY|(?:^|_)PASS|_PWD?|(?<!PUBLIC)_KEY|_KEY_BASE)$/i;
/** A switch such as ALLOW_EMPTY_PASSWORD=yes, the path of a file, or a secret already. */
const noPassword = /^(?:|yes|no|true|false|on|off|[01]|\/run\/secrets\/.*|\/[\w./-]+\.\w+)$|\$\{secrets:/i;
const inUrl = /(?<=:\/\/[^\s/:@]{0,256}:)[^\s/]+(?=@)/;

export const isPasswordName = (name: string): boolean => passwordName.test(name);

/** The whole value, or the password of a URL in it. */
export function findPassword(name: string, value: string): { readonly text: string; readonly at: number } | undefined {
  const found = findCandidate(name, value);
  return found === undefined || noPassword.test(found.text) ? undefined : found;
}

function findCandidate(name: string, value: string): ReturnType<typeof findPassword> {
  const url = inUrl.exec(value);
  if (url !== null) return { text: url[0], at: url.index };
  return passwordName.test(name) ? { text: value, at: 0 } : undefined;
}
