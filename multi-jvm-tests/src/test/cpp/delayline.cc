// Delays the packets that a network namespace sends to some hosts, because not every kernel has
// netem. Creates the device "delayed", prints "ready", and passes every packet that is routed to
// that device on to eth0 after the given time. The device and its routes vanish with the process.
//
//   g++ -std=c++17 -O2 delayline.cc -o delayline && ./delayline MILLISECONDS

#include <fcntl.h>
#include <linux/if_tun.h>
#include <net/if.h>
#include <netinet/ip.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <deque>
#include <string>

using Clock = std::chrono::steady_clock;

struct Packet {
  Clock::time_point due;
  std::string bytes;
};

static int must(int result, const char* what) {
  if (result < 0) {
    perror(what);
    exit(1);
  }
  return result;
}

static void forward(int wire, const std::string& packet) {
  iphdr header;
  memcpy(&header, packet.data(), sizeof header);
  sockaddr_in to = {};
  to.sin_family = AF_INET;
  to.sin_addr.s_addr = header.daddr;
  if (header.version == 4) {  // a failure is a lost packet
    sendto(wire, packet.data(), packet.size(), 0, reinterpret_cast<sockaddr*>(&to), sizeof to);
  }
}

int main(int count, char** arguments) {
  if (count != 2) return 2;
  const std::chrono::milliseconds delay(atoi(arguments[1]));
  int tunnel = must(open("/dev/net/tun", O_RDWR), "/dev/net/tun");
  ifreq device = {};
  strcpy(device.ifr_name, "delayed");
  device.ifr_flags = IFF_TUN | IFF_NO_PI;
  must(ioctl(tunnel, TUNSETIFF, &device), "TUNSETIFF");
  int wire = must(socket(AF_INET, SOCK_RAW, IPPROTO_RAW), "socket");
  must(setsockopt(wire, SOL_SOCKET, SO_BINDTODEVICE, "eth0", 4), "eth0");
  puts("ready");
  fflush(stdout);

  const pid_t parent = getppid();
  std::deque<Packet> line;
  char buffer[1 << 16];
  while (getppid() == parent) {
    for (; !line.empty() && line.front().due <= Clock::now(); line.pop_front()) {
      forward(wire, line.front().bytes);
    }
    pollfd readable = {tunnel, POLLIN, 0};
    if (poll(&readable, 1, line.empty() ? 1000 : 1) > 0) {
      ssize_t size = read(tunnel, buffer, sizeof buffer);
      if (size >= static_cast<ssize_t>(sizeof(iphdr))) {
        line.push_back({Clock::now() + delay, std::string(buffer, size)});
      }
    }
  }
}
