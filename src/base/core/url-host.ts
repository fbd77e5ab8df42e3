/** An address for a URL: IPv6 addresses are in brackets (RFC 3986, 3.2.2). */
export function urlHost(hostaddr: string): string {
  return hostaddr.includes(':') ? `[${hostaddr}]` : hostaddr;
}

/** The host in `host:port` or `[v6]:port`, in lower case and without brackets. */
export function hostName(authority: string): string {
  const [, bracketed, plain] =
    /^(?:\[([^\]]*)\]|([^:]*))(?::\d*)?$/.exec(authority.trim().toLowerCase()) ?? [];
  return bracketed ?? plain ?? authority;
}

/** Whether only programs on this machine can use the address. */
export const isLoopback = (address: string): boolean =>
  /^(localhost|::1|(::ffff:)?127(\.\d{1,3}){3})$/.test(address);
