/** Queues of jobs, and their workers. The rules are the broker's: this is a thin layer on its JobService. */
@NullMarked
package io.slotcast.jobs;

import org.jspecify.annotations.NullMarked;
