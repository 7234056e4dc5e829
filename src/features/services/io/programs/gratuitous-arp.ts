/**
 * Commands that send gratuitous ARP, or an unsolicited neighbour advertisement for IPv6, to announce where a
 * floating address is now. Without them, neighbours would keep sending to the previous machine for minutes.
 */
import type { IpArguments } from './ip-arguments.ts';

/**
 * The usual systems have no program for IPv6, but every Debian and Ubuntu has Perl. The script sends an
 * unsolicited neighbour advertisement to all nodes (RFC 4861, 4.4 and 7.2.6): type 136 with the flag
 * "override", the address, and the interface's link-layer address. The kernel adds the checksum.
 */
const ADVERTISEMENT = `
  my ($device, $address, $mac) = @ARGV;
  my $own = inet_pton(AF_INET6, $address);
  socket(my $out, AF_INET6, SOCK_RAW, 58) or die "socket: $!\\n";
  setsockopt($out, SOL_SOCKET, 25, $device) or die "$device: $!\\n"; # SO_BINDTODEVICE
  setsockopt($out, 41, 18, pack("i", 255)) or die "hop limit: $!\\n"; # IPV6_MULTICAST_HOPS
  bind($out, pack_sockaddr_in6(0, $own)) or die "bind: $!\\n";
  my $message = pack("CCnN", 136, 0, 0, 0x20000000) . $own . pack("CCH12", 2, 1, $mac =~ s/://gr);
  send($out, $message, 0, pack_sockaddr_in6(0, inet_pton(AF_INET6, "ff02::1"))) or die "send: $!\\n";
`;
const PERL_ARGUMENTS = ['-MSocket=:DEFAULT,inet_pton,pack_sockaddr_in6,AF_INET6', '-e', ADVERTISEMENT];

/** `mac`: the interface's own. */
export function gratuitousArpCommands(
  device: string,
  { plain, isIPv6 }: Pick<IpArguments, 'plain' | 'isIPv6'>,
  mac: string,
): readonly (readonly string[])[] {
  if (isIPv6) return [['perl', ...PERL_ARGUMENTS, device, plain, mac]];
  // Sent as a reply and as a request, because some switches accept only one of them.
  return ['-A', '-U'].map((kind) => ['arping', kind, ...arpingArguments(device, plain)]);
}

export const arpingArguments = (device: string, address: string): readonly string[] => [
  ...['-c', '1', '-w', '1'],
  ...['-I', device, address],
];
