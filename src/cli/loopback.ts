/** Addresses that only this machine reaches. */
export function isLoopback(host: string): boolean {
  return /^(?:127\.[\d.]+|localhost|\[?::1\]?)$/i.test(host);
}
