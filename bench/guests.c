// Simulates VMs that boot. Each VM has its own tap and MAC and does one exchange: DISCOVER, OFFER, REQUEST, ACK.
//
// guests all|first NUMBER COUNT RATE
//   The taps are the COUNT descriptors from 3 on. NUMBER determines the first VM's MAC. RATE is in VMs a second.
//   all:   no VM retransmits, so losses show.
//   first: the VMs retransmit in turn until one of them has an address.
// Prints one line for each VM with an address: the address as a number, and the times of DISCOVER and ACK in ms.
#define _GNU_SOURCE
#include <err.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <time.h>
#include <unistd.h>

#include "guest-frame.h"

enum { FIRST_TAP = 3, MAX_VMS = 1024, BATCH = 64, LARGEST_FRAME = 2048 };
static const uint64_t SECOND = 1000000000;
static const uint64_t TICK = SECOND / 5000;  // the shortest wait: spinning would take processor time from the server
static const uint64_t SILENCE = 2 * SECOND;  // after this long without a DHCP message, the remaining VMs are lost
static const double START_SECONDS = 120;     // how long `first` waits for a server

static struct guest guests[MAX_VMS];
static uint32_t bound;
static uint64_t last_message;

static uint64_t now(void) {
  struct timespec time;
  clock_gettime(CLOCK_MONOTONIC, &time);
  return (uint64_t)time.tv_sec * SECOND + (uint64_t)time.tv_nsec;
}

static void send_next(uint32_t index) {
  struct guest *guest = &guests[index];
  uint8_t frame[FRAME_BYTES];
  write_message(frame, guest->number, guest->requested == 0 ? DISCOVER : REQUEST, guest);
  last_message = now();
  if (guest->discovered == 0) guest->discovered = last_message;
  if (write(FIRST_TAP + (int)index, frame, sizeof frame) < 0) err(1, "write to tap %u", index);
}

static const uint8_t *find_option(const uint8_t *frame, int length, uint8_t code) {
  for (int at = OPTIONS_AT; at + 1 < length && frame[at] != 255; at += frame[at] == 0 ? 1 : 2 + frame[at + 1])
    if (frame[at] == code && at + 2 + frame[at + 1] <= length) return frame + at + 2;
  return NULL;
}

static void receive_frame(uint32_t index) {
  struct guest *guest = &guests[index];
  uint8_t frame[LARGEST_FRAME];
  int length = (int)read(FIRST_TAP + (int)index, frame, sizeof frame);
  if (length < OPTIONS_AT || frame[IP_AT] != 0x45 || frame[IP_AT + 9] != IPPROTO_UDP) return;
  const uint8_t *dhcp = frame + DHCP_AT;
  if (frame[UDP_AT + 3] != 68 || dhcp[0] != 2 || get32(dhcp + 4) != guest->number) return;
  const uint8_t *type = find_option(frame, length, 53), *server = find_option(frame, length, 54);
  if (type == NULL || server == NULL) return;
  last_message = now();
  if (*type == OFFER && guest->requested == 0) {
    memcpy(guest->offered, dhcp + 16, 4);
    memcpy(guest->server, server, 4);
    guest->requested = last_message;
    send_next(index);
  } else if (*type == ACK && guest->requested != 0 && guest->bound == 0) {
    if (memcmp(guest->offered, dhcp + 16, 4) != 0) errx(1, "an ACK names another address than its OFFER");
    guest->bound = last_message;
    bound++;
  }
}

static int receive_batch(int taps) {
  struct epoll_event events[BATCH];
  int ready = epoll_wait(taps, events, BATCH, 0);
  for (int at = 0; at < ready; at++) receive_frame(events[at].data.u32);
  return ready;
}

static void wait_for_frame(int taps, uint64_t until) {
  uint64_t at = now(), left = until > at + TICK ? until - at : TICK;
  struct timespec time = {.tv_sec = (time_t)(left / SECOND), .tv_nsec = (long)(left % SECOND)};
  ppoll(&(struct pollfd){.fd = taps, .events = POLLIN}, 1, &time, NULL);
}

int main(int argc, char **argv) {
  if (argc != 5) errx(2, "usage: guests all|first NUMBER COUNT RATE");
  int all = strcmp(argv[1], "all") == 0, taps = epoll_create1(0);
  uint32_t first = (uint32_t)atol(argv[2]), count = (uint32_t)atol(argv[3]);
  double rate = atof(argv[4]);
  if (count == 0 || count > MAX_VMS || rate <= 0) errx(2, "COUNT must be 1 to %d, and RATE positive", MAX_VMS);
  for (uint32_t index = 0; index < count; index++) {
    guests[index].number = first + index;
    struct epoll_event event = {.events = EPOLLIN, .data.u32 = index};
    if (epoll_ctl(taps, EPOLL_CTL_ADD, FIRST_TAP + (int)index, &event) != 0) err(1, "tap %u", index);
  }
  // Frames from before the boot are read before the clock starts.
  while (receive_batch(taps) > 0) continue;
  uint32_t planned = all ? count : (uint32_t)(rate * START_SECONDS), sent = 0;
  uint64_t began = now(), apart = (uint64_t)((double)SECOND / rate);
  while (bound < (all ? count : 1)) {
    for (int step = 0; step < BATCH && sent < planned && began + sent * apart <= now(); step++) send_next(sent++ % count);
    if (receive_batch(taps) > 0) continue;
    uint64_t next = sent < planned ? began + sent * apart : last_message + SILENCE;
    if (now() < next) wait_for_frame(taps, next);
    else if (sent == planned) break;
  }
  for (const struct guest *guest = guests; guest < guests + count; guest++)
    if (guest->bound != 0)
      printf("%u %.4f %.4f\n", get32(guest->offered), (double)(guest->discovered - began) / 1e6,
             (double)(guest->bound - began) / 1e6);
  return 0;
}
