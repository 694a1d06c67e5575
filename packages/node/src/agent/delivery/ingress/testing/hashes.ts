/** Passwords with their hashes, which OpenSSL and libxcrypt have computed. */
export const hashed = {
  bcrypt: { password: "pässword", hash: "$2y$05$abcdefghijklmnopqrstuucZGbUxuMlEqps0qcu2pjhO7vaatQZIC" },
  apache: { password: "a lönger pass:word than 16", hash: "$apr1$r31.aB/x$ufkdZQCtHs4RpkI334NOR." },
  md5: { password: "secret", hash: "$1$abc$iCQ2D3nhptRYi27fDYv2s1" },
  sha1: { password: "secret", hash: "{SHA}5en6G6MezRroT3XKqkdPOmY/BfQ=" },
  saltedSha1: { password: "secret", hash: "{SSHA}H6JxCwoNbUNr/+7NyjNOQ+QK2/j+AHNhbHSAeA==" },
};
