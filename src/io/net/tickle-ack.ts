/**
 * Resets connections that ended on a dead machine, whose address this one has now. Each client gets a bare ACK. Its
 * kernel answers with the real sequence numbers, and this machine's kernel answers that with a valid RST. A connection
 * that works ignores the ACK. Source: RFC 9293 §3.5.1, §3.10.7.
 */
import { execFile } from 'node:child_process';
import { errorCode, errorText } from '../../base/index.ts';

/**
 * Node has no raw sockets, and every Debian and Ubuntu has Perl. A stateful firewall passes only numbers in the right
 * half of their range, so all four combinations are sent. The pauses limit the rate to 10,000 connections per second.
 * `bind` fails unless this machine has the address.
 */
const SCRIPT = `
  my ($address) = @ARGV;
  my $six = $address =~ /:/;
  my $family = $six ? AF_INET6 : AF_INET;
  sub place { $six ? pack_sockaddr_in6(0, $_[0]) : pack_sockaddr_in(0, $_[0]) }
  socket(my $out, $family, SOCK_RAW, 6) or die "socket: $!\\n";
  exit if $address eq "";
  my $own = inet_pton($family, $address);
  bind($out, place($own)) or die "bind: $!\\n";
  # Packets for a client that is gone wait for its link-layer address, and must not block the others.
  setsockopt($out, SOL_SOCKET, 32, 1 << 25) or setsockopt($out, SOL_SOCKET, SO_SNDBUF, 1 << 25); # SO_SNDBUFFORCE
  while (<STDIN>) {
    my ($port, $client, $its) = split;
    my $other = inet_pton($family, $client) or next;
    for my $numbers ([0, 0], [0, 1 << 31], [1 << 31, 0], [1 << 31, 1 << 31]) {
      my $head = pack("nnNNCCn", $port, $its, @$numbers, 5 << 4, 0x10, 1024);
      my $sum = unpack("%32n*", $own . $other . pack("nn", 6, 20) . $head);
      $sum = ($sum & 0xffff) + ($sum >> 16) while $sum > 0xffff;
      send($out, $head . pack("nn", $sum ^ 0xffff, 0), MSG_DONTWAIT, place($other));
    }
    select(undef, undef, undef, 0.01) if $. % 100 == 0;
  }
`;
const IMPORTS = '-MSocket=:DEFAULT,inet_pton,pack_sockaddr_in6,AF_INET6,MSG_DONTWAIT';

/**
 * `connections`: each as `<local port> <remote address> <remote port>`. Returns null if the packets were sent,
 * otherwise the reason and the remedy.
 */
export function sendTickleAcks(
  address: string,
  connections: readonly string[],
  signal?: AbortSignal,
): Promise<string | null> {
  return new Promise<string | null>((settle) => {
    const child = execFile('perl', [IMPORTS, '-e', SCRIPT, address], { signal }, (error, _, stderr) => {
      if (error === null || signal?.aborted === true) return settle(null);
      if (errorCode(error) === 'ENOENT')
        return settle('Perl is missing. Install it: apt-get install -y perl-base');
      settle(
        /not permitted/i.test(stderr)
          ? 'this server lacks the capability CAP_NET_RAW. Add it with systemctl edit lockstep, as described in docs/clients/listeners.md, and restart the server'
          : stderr.trim() || 'Perl has failed',
      );
    });
    child.stdin?.on('error', () => undefined).end(connections.join('\n'));
  }).catch((error: unknown) => `Perl can't be started: ${errorText(error)}`);
}

/** Returns null if this process could send them, otherwise as `sendTickleAcks`. */
export const whyNoTickleAcks = (): Promise<string | null> => sendTickleAcks('', []);
