/** Jobs and clusters for the tests of an application. They work with any test framework. */
@NullMarked
package io.slotcast.testing;

import org.jspecify.annotations.NullMarked;
