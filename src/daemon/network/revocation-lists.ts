/** The certificate revocation lists in a PEM file, one by one: Node reads only the first one of a text. */
export const revocationLists = (pem: Buffer): string[] =>
  pem.toString('latin1').match(/-----BEGIN X509 CRL-----[^-]*-----END X509 CRL-----/g) ?? [];
