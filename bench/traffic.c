// traffic GUEST_NAMESPACE OUTSIDE_NAMESPACE OUTSIDE_ADDRESS
// Each line of input asks for one sample. The answer is one line: TCP bytes, packets out and packets in, each a second.
// One thread holds both ends, so the kernel forwards inside our send calls. A figure is the median of many short batches,
// which leaves out the batches that another process interrupted.
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <netdb.h>
#include <netinet/tcp.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

enum { BATCHES = 21, PACKETS = 32, PAYLOAD = 18, STREAM_BYTES = 1 << 20, LIMIT_SECONDS = 120 };

static char bytes[STREAM_BYTES];

static long must(long result, const char *what) {
  if (result < 0) err(1, "%s", what);
  return result;
}

static int socket_in(const char *namespace, int family, int type) {
  int fd = must(open(namespace, O_RDONLY), namespace);
  must(setns(fd, CLONE_NEWNET), "setns");
  close(fd);
  return must(socket(family, type, 0), "socket");
}

static double now(void) {
  struct timespec time;
  clock_gettime(CLOCK_MONOTONIC, &time);
  return time.tv_sec + time.tv_nsec / 1e9;
}

static void stream(int from, int to) {
  for (long sent = 0, received = 0; received < STREAM_BYTES;) {
    long length = sent < STREAM_BYTES ? send(from, bytes, STREAM_BYTES - sent, MSG_DONTWAIT) : 0;
    if (length >= 0 || errno != EAGAIN) sent += must(length, "send");
    if (received < sent) received += must(recv(to, bytes, STREAM_BYTES, 0), "recv");
  }
}

static void packets(int from, int to) {
  struct iovec payload = {bytes, PAYLOAD};
  struct mmsghdr messages[PACKETS];
  for (int i = 0; i < PACKETS; i++) messages[i] = (struct mmsghdr){.msg_hdr = {.msg_iov = &payload, .msg_iovlen = 1}};
  if (sendmmsg(from, messages, PACKETS, 0) != PACKETS) err(1, "sendmmsg");
  if (recvmmsg(to, messages, PACKETS, 0, NULL) != PACKETS) err(1, "recvmmsg");
}

static int ascending(const void *one, const void *other) {
  double difference = *(const double *)one - *(const double *)other;
  return (difference > 0) - (difference < 0);
}

static double median_seconds(void (*batch)(int, int), int from, int to) {
  double seconds[BATCHES];
  for (int i = 0; i < BATCHES; i++) {
    double began = now();
    batch(from, to);
    seconds[i] = now() - began;
  }
  qsort(seconds, BATCHES, sizeof *seconds, ascending);
  return seconds[BATCHES / 2];
}

int main(int count, char **words) {
  if (count != 4) errx(2, "usage: traffic GUEST_NAMESPACE OUTSIDE_NAMESPACE OUTSIDE_ADDRESS");
  // A lost packet ends the program by SIGALRM.
  alarm(LIMIT_SECONDS);
  struct addrinfo *found;
  if (getaddrinfo(words[3], "5201", &(struct addrinfo){.ai_flags = AI_NUMERICHOST}, &found) != 0) errx(2, "no address: %s", words[3]);
  struct sockaddr *outside = found->ai_addr;
  struct sockaddr_in6 seen;
  socklen_t size = found->ai_addrlen;
  int family = found->ai_family;
  int listener = socket_in(words[2], family, SOCK_STREAM), outside_udp = socket_in(words[2], family, SOCK_DGRAM);
  int guest_tcp = socket_in(words[1], family, SOCK_STREAM), guest_udp = socket_in(words[1], family, SOCK_DGRAM);
  must(bind(listener, outside, size), "bind");
  must(listen(listener, 1), "listen");
  must(setsockopt(guest_tcp, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int)), "TCP_NODELAY");
  must(connect(guest_tcp, outside, size), "connect");
  int outside_tcp = must(accept(listener, NULL, NULL), "accept");
  must(bind(outside_udp, outside, size), "bind");
  must(connect(guest_udp, outside, size), "connect");
  must(send(guest_udp, bytes, PAYLOAD, 0), "send");
  must(recvfrom(outside_udp, bytes, PAYLOAD, 0, &seen, &size), "recvfrom");
  must(connect(outside_udp, &seen, size), "connect");
  for (alarm(0); getchar() == '\n'; alarm(0)) {
    alarm(LIMIT_SECONDS);
    double tcp = STREAM_BYTES / median_seconds(stream, guest_tcp, outside_tcp);
    double out = PACKETS / median_seconds(packets, guest_udp, outside_udp);
    double in = PACKETS / median_seconds(packets, outside_udp, guest_udp);
    printf("%f %f %f\n", tcp, out, in);
    fflush(stdout);
  }
}
