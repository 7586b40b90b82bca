/* What a node asks of the kernel for its connections to other nodes and to clients. */
#pragma once

/*
 * Sends small messages without delay, and lost ones again soon.
 *
 * A lost request or answer is often the only packet on its way, so only a timeout finds the loss.
 * Linux doubles that timeout with each loss in a row: five cost over 6 s, and a lease or a write
 * waits for that. Here the first seven cost 0.2 s each, as long as fewer than four packets are on
 * their way. So large transfers still give way on a crowded link. With BBR, Linux may ignore this.
 */
void tcp_options_set(int fd);

/*
 * For the CONTROLLER port, where a silence of a second costs a healthy node its roles.
 *
 * It chooses Reno, which every process may, so that the pauses do not double even where BBR is the
 * default. From Linux 6.15 on, it also shortens them from 0.2 s to 0.05 s. Clients and followers
 * use other ports, and keep the congestion control that the operator chose.
 */
void tcp_options_set_urgent(int fd);
